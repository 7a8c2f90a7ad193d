/**
 * Whether tests run their long form, with more repetitions and cases. `npm test -- --all` sets
 * KVORUM_DRILLS.
 */
export const IS_DRILL: boolean = process.env["KVORUM_DRILLS"] === "1";
