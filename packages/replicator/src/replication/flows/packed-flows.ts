import {
  FlowAttribute,
  type FlowFields,
  FlowRecord,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';

/** Events and dumps reuse one object for all their flows. This returns a copy that stays valid. */
export function copyOfFlow(flow: FlowFields): FlowRecord {
  const copy = new FlowRecord();
  copy.copyFrom(flow);
  return copy;
}

const writer = new OperationWriter();

/** Encodes at most a thousand flows with all their attributes, for a request or an answer between nodes. */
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

/** A copy of the flow with `timeoutSeconds` as its remaining time. */
export function withTimeout(flow: FlowFields, timeoutSeconds: number): FlowRecord {
  return Object.assign(copyOfFlow(flow), {
    timeoutSeconds,
    attributes: flow.attributes | FlowAttribute.timeout,
  });
}
