import {
  FlowAttribute,
  type FlowFields,
  FlowRecord,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';

/** A copy that stays valid when the original object is reused for the next flow, as those of events and dumps are. */
export function copyOfFlow(flow: FlowFields): FlowRecord {
  const copy = new FlowRecord();
  copy.copyFrom(flow);
  return copy;
}

const writer = new OperationWriter();

/** Whole flows as bytes, for a request or an answer; at most a thousand. */
export function packFlows(flows: readonly FlowFields[]): Uint8Array {
  writer.reset();
  for (const flow of flows) writer.create(flow);
  return writer.finish();
}

/** @throws {FlowCodecError} If the bytes are not from `packFlows`. */
export function unpackFlows(bytes: Uint8Array): FlowRecord[] {
  const flows: FlowRecord[] = [];
  for (const reader = new OperationReader(bytes); reader.next(); ) {
    flows.push(copyOfFlow(reader.fields));
  }
  return flows;
}

/** A copy of the flow that has so much time left. */
export function withTimeout(flow: FlowFields, timeoutSeconds: number): FlowRecord {
  return Object.assign(copyOfFlow(flow), {
    timeoutSeconds,
    attributes: flow.attributes | FlowAttribute.timeout,
  });
}
