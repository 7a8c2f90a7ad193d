/** The rule about the queues of expensive work, which fill up when many clients return together. */

import { increase, type Rule, reached } from "./rule.ts";

const MIN_WAIT_SECONDS = 2;
const MIN_DROPPED = 10;

const QUEUES = {
  client_handshakes: {
    work: "TLS handshakes of clients",
    cause: "Many clients connect together, or clients open a connection for each request.",
    advice: "make clients reuse connections, and use an ECDSA server certificate instead of RSA",
  },
  peer_handshakes: {
    work: "TLS handshakes of peers",
    cause: "The member gets too little CPU time, or other programs connect to its peer port.",
    advice: "allow only members to reach the peer port",
  },
  passwords: {
    work: "Password checks",
    cause: "Many users log in for the first time, or a client retries a wrong password.",
    advice:
      "fix clients with wrong passwords, and use client certificates or a lower --bcrypt-cost",
  },
  large_reads: {
    work: "Large reads",
    cause: "Many clients list large ranges together.",
    advice: "make clients read in pages, and resume their watches instead of listing again",
  },
} as const;

export const queues: Rule = {
  id: "queues",
  title: "Queues of expensive work",
  run(evidence, report) {
    for (const member of reached(evidence)) {
      for (const [queue, { work, cause, advice }] of Object.entries(QUEUES)) {
        // Go members and earlier releases do not report queues.
        const length = member.after[`queueLength:${queue}`];
        if (length === undefined) continue;
        report.examined();
        const waitSeconds = member.after[`queueWaitSeconds:${queue}`] ?? 0;
        const dropped = increase(member, `queueDropped:${queue}`);
        if (waitSeconds < MIN_WAIT_SECONDS && dropped < MIN_DROPPED) continue;
        report.find({
          severity: "warning",
          summary: `${work} are queuing on ${member.name}`,
          evidence: `The ${queue} queue holds ${length}, the oldest for ${waitSeconds.toFixed(1)} s. ${dropped} callers left it in the window without being served.`,
          cause,
          advice: `A single burst ends without help. If the queue persists, give the member more CPU, ${advice}.`,
          commands: ["systemctl set-property etcd CPUQuota=PERCENT"],
        });
      }
    }
  },
};
