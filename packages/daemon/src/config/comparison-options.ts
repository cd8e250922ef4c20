import { defaulted, describe, list, type Reader, textOf } from './field.ts';

export interface ComparisonOptions {
  readonly ignore: readonly string[];
}

export const IGNORED_TEXTS_MAX = 64;

const text: Reader<string> = {
  allowed: 'a text of 3 to 200 characters, not only wildcards',
  read(value, at, faults) {
    if (/^(?=.*[^*\s]).{3,200}$/.test(textOf(value))) return textOf(value);
    faults.add(at, `is ${describe(value)}`, text.allowed);
    return undefined;
  },
};

/** Keys of `comparison`. */
export const comparisonFields = {
  ignore: defaulted(
    'Intended differences. A rule, table, set, element, sysctl, setting or VIP is not compared if it contains one of these texts as whole words. `*` stands for any text. A reload applies it.',
    list(text, { min: 0, max: IGNORED_TEXTS_MAX }),
    [],
  ),
};
