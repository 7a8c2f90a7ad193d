/**
 * Runs a real kube-apiserver on a new three-member cluster while four writers create ConfigMaps.
 * Measures the creation rate in the first seconds and afterwards.
 */

import type { Figure, Scenario } from "../scenario.ts";
import { API_SERVER, ApiServer } from "./api-server.ts";

const WRITERS = 4;
const VALUE = "v".repeat(1000);
/** Length of the second phase, as a multiple of `durationMs`. */
const THEN_TIMES = 4;

export const kubeApiserverScenario: Scenario = {
  name: API_SERVER,
  needs: API_SERVER,
  async run(site) {
    const { durationMs } = site.options;
    const cluster = await site.startCluster();
    const urls = cluster.members.map(({ clientUrl }) => clientUrl);
    const api = await ApiServer.start(site, [`--etcd-servers=${urls.join()}`]);
    let created = 0;
    const createFor = async (when: string, ms: number): Promise<Figure> => {
      const [startMs, before] = [performance.now(), created];
      const write = async (): Promise<void> => {
        while (performance.now() - startMs < ms) {
          const object = { metadata: { name: `object-${created++}` }, data: { value: VALUE } };
          await api.call("POST", "/api/v1/namespaces/default/configmaps", object);
        }
      };
      await Promise.all(Array.from({ length: WRITERS }, write));
      const value = (1000 * (created - before)) / (performance.now() - startMs);
      return { name: `${when}, objects created`, value, unit: "/s", better: "more" };
    };
    return [
      await createFor("first seconds", durationMs),
      await createFor("then", THEN_TIMES * durationMs),
    ];
  },
};
