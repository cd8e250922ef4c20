/**
 * What this program understands in the log. 0: kinds up to `rollCall`. 1: surveys, comparison flow by flow, progress of members that
 * join, preparation of planned moves, and members that are removed are forgotten. 2: questions and answers, the active node
 * reports whether its kernel is in the log, and standbys report the flows that they forward. 3: token records, generations, the steering map, settings, sets and compressed batches.
 * 4: the rows of sets have their source, steering has a home bucket, and a batch lists closed connections without giving them rows.
 * 5: the rows of sets tell a known declaration from a guessed one, and a revision of the settings may have a ruleset.
 * A program reads every level up to its own (ADR 5). Every member that runs reads level 5, so no writer waits for the agreement.
 */
export const ownFeatureLevel = 5;

/** That of the previous release. Writers use it without a test. Its members are refused once the log has a higher one. */
export const previousFeatureLevel = 5;
