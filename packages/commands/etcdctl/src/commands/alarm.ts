import type { CommandCall } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { maintenance } from "@kvorum/transport";
import { alarmRendering } from "../render/alarm.ts";
import { withClient } from "../session.ts";

/** `alarm list` */
export async function list(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    const response = await client.unary(maintenance.alarm, {}, options);
    session.display(alarmRendering(response, session));
  });
}

/**
 * `alarm disarm`: deactivates each alarm separately, because the server cannot disarm all in one
 * call.
 */
export async function disarm(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    const disarmed = pb.createAlarmResponse();
    const active = await client.unary(maintenance.alarm, {}, options);
    for (const { memberID, alarm } of active.alarms) {
      const action = pb.AlarmAction.DEACTIVATE;
      const response = await client.unary(maintenance.alarm, { action, memberID, alarm }, options);
      disarmed.alarms.push(...response.alarms);
    }
    session.display(alarmRendering(disarmed, session));
  });
}
