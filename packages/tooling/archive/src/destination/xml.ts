/** Reads the XML responses of S3 and STS. */

import { parseXml, type XmlDocument, XmlElement, XmlError } from "@rgrove/parse-xml";

export type XmlParent = XmlDocument | XmlElement;

/** Returns null if the body is not well-formed XML, such as a truncated listing or a proxy's page. */
export function parseResponse(body: Buffer): XmlDocument | null {
  try {
    // A server may send whitespace to keep the connection open while it completes an upload.
    return parseXml(body.toString().trimStart());
  } catch (error) {
    // A RangeError means that the nesting has exhausted the stack.
    if (error instanceof XmlError || error instanceof RangeError) return null;
    throw error;
  }
}

/** Returns the outermost descendants with this name. */
export function elementsOf(parent: XmlParent | null, name: string): XmlElement[] {
  return (parent?.children ?? []).flatMap((child) => {
    if (!(child instanceof XmlElement)) return [];
    return child.name === name ? [child] : elementsOf(child, name);
  });
}

export function textOf(parent: XmlParent | null, name: string): string | undefined {
  return elementsOf(parent, name)[0]?.text;
}

/** Limits a service's error message to one short line. */
export const printableMessage = (message: string): string =>
  message.replace(/\p{Cc}/gu, " ").slice(0, 300);
