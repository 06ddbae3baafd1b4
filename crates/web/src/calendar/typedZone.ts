// The time zone that follows a time in quick add, as in "9am ET", "14:00 Europe/Berlin" or "5pm Sydney time".

/** Each zone's abbreviations. "IST" and "AST" are missing, because they name several zones. */
const ABBREVIATIONS: Record<string, string[]> = {
  'Etc/UTC': ['UTC', 'GMT'],
  'America/New_York': ['ET', 'EST', 'EDT'],
  'America/Chicago': ['CT', 'CST', 'CDT'],
  'America/Denver': ['MT', 'MST', 'MDT'],
  'America/Los_Angeles': ['PT', 'PST', 'PDT'],
  'America/Anchorage': ['AKST', 'AKDT'],
  'Pacific/Honolulu': ['HST'],
  'Europe/London': ['BST'],
  'Europe/Berlin': ['CET', 'CEST', 'MEZ', 'MESZ'],
  'Europe/Athens': ['EET', 'EEST'],
  'Asia/Tokyo': ['JST'],
  'Australia/Sydney': ['AEST', 'AEDT'],
  'Pacific/Auckland': ['NZST', 'NZDT'],
};

const AFTER_TIME = String.raw`(?<=\d\s?(?:[aApP]\.?[mM]?\.?|h|[uU]hr)?\s)`;
const ABBREVIATION = String.raw`(?:UTC|GMT)(?:\s?[-+]\d[\d:]*)?|MES?Z|[ECMP]T|[A-Z]{2,3}T`;
const IDENTIFIER = String.raw`(?:Africa|America|Asia|Atlantic|Australia|Europe|Indian|Pacific)/[\w/-]+`;
const PLACE = String.raw`(?:\p{Lu}\p{L}+ ){1,2}[tT]ime`;
/** Only right after a time, because "PT" and "CT" mean other things too. */
const ZONE = new RegExp(String.raw`${AFTER_TIME}(?:${ABBREVIATION}|${IDENTIFIER}|${PLACE})(?=\s)`, 'u');
const TIME = /\d:\d\d|\d\s?(?:[ap]|h|uhr)|[-–]\d|\bat \d/i;
const REGIONS: Record<string, string> = { eastern: 'ET', central: 'CT', mountain: 'MT', pacific: 'PT' };

export interface TypedZone {
  text: string;
  index: number;
  /** Undefined if the text looks like a zone, but names no single one. */
  zone: string | undefined;
}

export function typedZone(line: string): TypedZone | undefined {
  const found = ZONE.exec(line);
  if (!found || !TIME.test(line.slice(0, found.index))) return undefined;

  const [text] = found;
  const place = /^(.*) time$/i.exec(text)?.[1];
  const zone = place === undefined ? (ofAbbreviation(text) ?? ofIdentifier(text)) : ofPlace(place);
  // "Story time" is a title.
  if (place !== undefined && zone === undefined) return undefined;
  return { text, index: found.index, zone };
}

const ofAbbreviation = (text: string | undefined) => Object.keys(ABBREVIATIONS).find((zone) => ABBREVIATIONS[zone]!.includes(text ?? ''));

const ofIdentifier = (text: string) => Intl.supportedValuesOf('timeZone').find((zone) => zone === text);

function ofPlace(place: string): string | undefined {
  const city = `/${place.replaceAll(' ', '_')}`;
  return ofAbbreviation(REGIONS[place.toLowerCase()]) ?? Intl.supportedValuesOf('timeZone').find((zone) => zone.endsWith(city));
}
