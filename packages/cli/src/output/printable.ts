/** Shows the characters that a terminal would obey as JSON's escapes, such as `\u001b`. So a line of JSON keeps its meaning. */
export function printable(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu,
    (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
