// nft prints the same value in other notations from version to version. Each function here reduces one kind of value to one notation,
// which nft accepts too. The texts that they get have no words in quotes.

/** @param subject the rule itself, or the type of the set that the text is an element of */
type Rewrite = (text: string, subject: string) => string;

const markMax = 0xffff_ffff;

const markText = (value: number): string => `0x${(value >>> 0).toString(16).padStart(8, '0')}`;

/** The burst of a packet limit is 5 by default. Only newer versions print that. */
const withoutDefaults: Rewrite = (text) =>
  text.replace(/(\brate (?:over )?\d+\/\w+) burst 5 packets\b/g, '$1');

const flagTest =
  /\b(tcp flags|ct (?:state|status|label|event)) (?:([!=]=) )?([\w,-]+) \/ ([\w,-]+)/g;

/** `tcp flags syn / syn,ack` is `tcp flags & (syn | ack) == syn`. */
const withFlagMasks: Rewrite = (text) =>
  text.replace(flagTest, (_, key: string, operator = '==', flags: string, mask: string) => {
    const maskText = mask.includes(',') ? `(${mask})` : mask;
    return `${key} & ${maskText} ${operator} ${flags}`.replaceAll(',', ' | ');
  });

/** A prefix of a mark is a mask in a test, and a range in a list. */
const withoutMarkPrefixes: Rewrite = (text) => {
  const hostBits = (length: string): number => Math.floor(markMax / 2 ** Number(length));
  return text
    .replace(
      /\bmark (?:(!=) )?(0x[\da-f]{8})\/(\d+)/g,
      (_, operator = '==', value: string, length: string) =>
        `mark & ${markText(~hostBits(length))} ${operator} ${value}`,
    )
    .replace(
      /\b(0x[\da-f]{8})\/(\d+)/g,
      (_, first: string, length: string) =>
        `${first}-${markText(Number(first) | hostBits(length))}`,
    );
};

const maskedPayload = /(@[lnti][lh]),(\d+),(\d+) & (0x[\da-f]+) ([!=<>]=|[<>]) (0x[\da-f]+)(?!\S)/g;

/** A raw payload under a mask of adjacent bits is a shorter payload: `@ih,0,8 & 0xe == 0x4` is `@ih,4,3 0x2`. */
const withBitFields: Rewrite = (text) =>
  text.replace(maskedPayload, (whole, base, offset, length, mask, operator, value) => {
    const [, ones, zeros = ''] = /^(1+)(0*)$/.exec(BigInt(mask).toString(2)) ?? [];
    const isWithinMask = (BigInt(value) & ~BigInt(mask)) === 0n;
    if (ones === undefined || !isWithinMask) return whole;
    const start = Number(offset) + Number(length) - ones.length - zeros.length;
    const test = operator === '==' ? '' : ` ${operator}`;
    const field = BigInt(value) >> BigInt(zeros.length);
    return `${base},${start},${ones.length}${test} 0x${field.toString(16)}`;
  });

/** Marks keep their eight hexadecimal digits, except after a shift, where only some versions print that many. */
const withDecimalNumbers: Rewrite = (text) => {
  const hasShift = / (?:<<|>>) /.test(text);
  return text.replace(/(?<![\w./@])(0x[\da-f]+)\b( \[invalid type\])?/g, (_, hex, untyped) => {
    const isMark = hex.length === markText(0).length && !hasShift && !untyped;
    return isMark ? hex : BigInt(hex).toString();
  });
};

/** The names that only some versions print, by the field that has them. */
const symbols: readonly (readonly [field: RegExp, numbers: Readonly<Record<string, number>>])[] = [
  [
    /\bicmp[ _]code\b/,
    {
      'net-unreachable': 0,
      'host-unreachable': 1,
      'prot-unreachable': 2,
      'port-unreachable': 3,
      'frag-needed': 4,
      'net-prohibited': 9,
      'host-prohibited': 10,
      'admin-prohibited': 13,
    },
  ],
  [
    /\bicmpv6[ _]code\b/,
    {
      'no-route': 0,
      'admin-prohibited': 1,
      'addr-unreachable': 3,
      'port-unreachable': 4,
      'policy-fail': 5,
      'reject-route': 6,
    },
  ],
  [
    /\bmptcp subtype\b/,
    {
      'mp-capable': 0,
      'mp-join': 1,
      dss: 2,
      'add-addr': 3,
      'remove-addr': 4,
      'mp-prio': 5,
      'mp-fail': 6,
      'mp-fastclose': 7,
      'mp-tcprst': 8,
    },
  ],
];

/** A word that is neither the name of a chain nor the reason of a `reject`. */
const valueWord = /(?<!\S|\b(?:jump|goto|with \w+) )[a-z-]+(?![^\s,])/g;

const withoutSymbols: Rewrite = (text, subject) => {
  const numbers = symbols.find(([field]) => field.test(subject))?.[1];
  if (numbers === undefined) return text;
  return text.replace(valueWord, (word) =>
    Object.hasOwn(numbers, word) ? `${numbers[word]}` : word,
  );
};

const natPriority = /(?<=\bhook (?:in|out)put priority )(dstnat|srcnat)(?: ([+-]) (\d+))?/;

/** Only newer versions use the names of the NAT priorities in the input and output hooks. */
const withNumericPriority: Rewrite = (text) =>
  text.replace(natPriority, (_, name: string, sign = '+', offset = '0') =>
    String((name === 'dstnat' ? -100 : 100) + Number(sign + offset)),
  );

const unitSeconds: Readonly<Record<string, number>> = { d: 86_400, h: 3_600, m: 60, s: 1 };

/** The timeouts of a policy are seconds, or durations such as `1m30s`. */
const withPolicySeconds: Rewrite = (text) => {
  if (!text.includes(': policy = {')) return text;
  return text.replace(/(?<= : )(?:\d+[dhms])+\b/g, (duration) => {
    const parts = [...duration.matchAll(/(\d+)(\w)/g)];
    return String(
      parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitSeconds[unit!]!, 0),
    );
  });
};

const rewrites: readonly Rewrite[] = [
  withoutDefaults,
  withFlagMasks,
  withoutMarkPrefixes,
  withBitFields,
  withDecimalNumbers,
  withoutSymbols,
  withNumericPriority,
  withPolicySeconds,
];

export function canonicalValues(text: string, subject: string = text): string {
  return rewrites.reduce((rest, rewrite) => rewrite(rest, subject), text);
}
