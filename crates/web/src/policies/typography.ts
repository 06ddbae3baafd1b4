// Text forms of formatting that has a meaning, but no Markdown that both the web UI and reports show.

const SCRIPTS = {
  super: { plain: '0123456789+-−=()abcdefghijklmnoprstuvwxyz', small: '⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻⁼⁽⁾ᵃᵇᶜᵈᵉᶠᵍʰⁱʲᵏˡᵐⁿᵒᵖʳˢᵗᵘᵛʷˣʸᶻ', sign: '^' },
  sub: { plain: '0123456789+-−=()aehijklmnoprstuvx', small: '₀₁₂₃₄₅₆₇₈₉₊₋₋₌₍₎ₐₑₕᵢⱼₖₗₘₙₒₚᵣₛₜᵤᵥₓ', sign: '_' },
};

/** Unicode superscripts or subscripts if all characters have one, and otherwise `^(text)` or `_(text)`. */
export function scripted(text: string, kind: keyof typeof SCRIPTS): string {
  const { plain, small, sign } = SCRIPTS[kind];
  const characters = [...text].map((character) => small[plain.indexOf(character)]);
  // Signs such as ® and † mean the same on the baseline.
  return characters.every(Boolean) ? characters.join('') : /[\p{L}\p{N}]/u.test(text) ? `${sign}(${text})` : text;
}

const ROMAN = Object.entries({ m: 1000, cm: 900, d: 500, cd: 400, c: 100, xc: 90, l: 50, xl: 40, x: 10, ix: 9, v: 5, iv: 4, i: 1 });

function roman(number: number): string {
  const [digits, value] = ROMAN.find(([, value]) => value <= number) ?? [];
  return value ? digits + roman(number - value) : '';
}

const lettered = (number: number): string => (number > 0 ? lettered(Math.floor((number - 1) / 26)) + String.fromCharCode(97 + ((number - 1) % 26)) : '');

/** A clause's number in a list whose HTML `type` is a, A, i or I. */
export function numeral(number: number, type: string): string {
  if (number < 1 || number > 3999) return String(number);
  const text = /i/i.test(type) ? roman(number) : lettered(number);
  return /[AI]/.test(type) ? text.toUpperCase() : text;
}
