// A travel policy of several pages, with sections, clauses and a table that is wider than a phone.

export const RATES = ['| London | £200 | £15 | £1,250 | Director |', '| Manchester | £140 | £12 | £900 | Manager |', '| Edinburgh | £160 | £12 | £1,100 | Manager |'];

const TOPICS = ['Purpose and scope', 'Approval before travel', 'Rail', 'Flights', 'Private cars', 'Hotels and meals', 'Hospitality', 'Claims', 'Records'];

const DETAILS: Record<string, string> = {
  Flights: '## Long-haul flights\n\nPremium economy is allowed on flights of over eight hours.',
  'Hotels and meals': `| City | Accommodation | Breakfast | Weekly limit | Authorization |\n|---|---|---|---|---|\n${RATES.join('\n')}`,
  Hospitality: 'Officers may spend £1,000 a year on guests.',
  Records: '1. Keep records for six years.\n2. Destroy them securely.\n   - A **lost passport** must be reported to <Security> within one day.',
};

const introduction = (topic: string): string =>
  `The rules on ${topic.toLowerCase()} apply to all employees, contractors and elected members who travel on council business. ` +
  `Managers check each request under ${topic.toLowerCase()} against the budget, and record the reason for any exception before money is committed. ` +
  `Where two options meet the need, choose the one with the lower total cost, including the traveler’s working time. ` +
  `Questions about ${topic.toLowerCase()} go to the finance team, which answers within five working days.`;

export const HANDBOOK = TOPICS.map((topic) => `# ${topic}\n\n${introduction(topic)}\n\n${DETAILS[topic] ?? ''}`.trim()).join('\n\n');
