// Words a Markdown table's rows, so that one can be quoted without the others.

interface Line {
  text: string;
  /** The column names, if the line is in a table. */
  columns?: string[] | undefined;
  /** Whether it is a table's first line, or the dashes below that. */
  isHeader?: boolean;
}

/** Omits blank lines. */
function linesOf(markdown: string): Line[] {
  const texts = markdown.split(/\r?\n/);
  const lines: Line[] = [];
  let columns: string[] | undefined;
  let firstRow = 0;

  for (const [index, text] of texts.entries()) {
    if (!text.includes('|')) {
      columns = undefined;
    } else if (!columns && isDelimiter(texts[index + 1] ?? '')) {
      columns = cellsOf(text);
      firstRow = index + 2;
    }

    if (text.trim() !== '') lines.push({ text, columns, isHeader: index < firstRow });
  }
  return lines;
}

function cellsOf(row: string): string[] {
  const inner = row.trim().replace(/^\||(?<!\\)\|$/g, '');
  return inner.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'));
}

/** Words the table rows in an excerpt of a text, where a table has no room: `| London | £200 |` becomes "City: London" and "Hotel: £200". */
export function withColumnNames(excerpt: string, markdown: string, separator: string): string {
  const rows = linesOf(markdown).filter(({ columns }) => columns);
  const byText = new Map(rows.map((row) => [row.text.trim(), row]));

  return excerpt.split('\n').flatMap((text) => {
    const row = byText.get(text.trim());
    if (!row) return text;
    if (row.isHeader) return isDelimiter(text) ? [] : cellsOf(text).join(' · ');
    return cellsOf(text).map((cell, index) => (row.columns![index] ? `${row.columns![index]}: ${cell}` : cell)).join(separator);
  }).join('\n');
}

/** For a row whose column names are unknown: `| London | £200 |` becomes "London · £200". */
export function withoutPipes(line: string): string {
  if (isDelimiter(line)) return '';
  return /^\|.*\|$/.test(line) ? cellsOf(line).join(' · ') : line;
}

const isDelimiter = (text: string): boolean => text.includes('|') && cellsOf(text).every((cell) => /^:?-+:?$/.test(cell));
