/** The seeds of each kind of site in a search of 5,000. Searches of other sizes have the same proportions. */
export const seedCounts: Readonly<Record<string, number>> = {
  async: 1_650,
  'async-pair': 200,
  'async-reuse': 100,
  'async-pair-reuse': 50,
  'async-mixed': 150,
  'async-long-faults': 100,
  'async-blackout': 250,
  ended: 400,
  sync: 600,
  'sync-pair': 50,
  'sync-reuse': 50,
  'sync-pair-reuse': 50,
  'sync-mixed': 50,
  'sync-long-faults': 50,
  'sync-blackout': 50,
  routed: 500,
  'routed-steered': 200,
  'routed-long-faults': 50,
  'routed-blackout': 25,
  'routed-steered-blackout': 25,
  hasty: 275,
  'hasty-steered': 50,
  'hasty-long-faults': 25,
  'hasty-blackout': 25,
  'hasty-steered-blackout': 25,
};

/** Those of the sites `verdict`, `paths` and `moves` come on top. */
export const verdictSeeds = 400;
export const pathSeeds = 200;
export const moveSeeds = 400;
