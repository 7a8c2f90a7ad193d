/** Generates the OpenAPI 3.1 document from the route table. */

import { API_PREFIX, type JsonSchema, queryVariant, type Route, schema } from "@kvorum/feature-kit";
import { transactionSchemas } from "./transaction.ts";

export function openApiDocument(
  routes: readonly Route[],
  featureSchemas: { readonly [name: string]: JsonSchema },
): object {
  const paths: { [path: string]: { [method: string]: object } } = {};
  for (const route of routes) {
    const variant = queryVariant(route);
    for (const one of variant === null ? [route] : [route, variant]) {
      const path = one.path.replace("+}", "}");
      paths[path] = { ...paths[path], [one.method.toLowerCase()]: operationOf(one) };
    }
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Kvorum plain API",
      version: "1",
      description:
        "The v3 keys of an etcd cluster over plain HTTP. Send a slash in a path parameter as %2F.",
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: API_PREFIX }],
    security: [{}, { bearer: [] }, { basic: [] }, { certificate: [] }],
    paths,
    components: {
      schemas: { ...schema.sharedSchemas, ...transactionSchemas, ...featureSchemas },
      responses: {
        Problem: contentOf({
          description: "An RFC 9457 problem",
          content: { "application/problem+json": schema.ref("Problem") },
        }),
      },
      securitySchemes: {
        bearer: { type: "http", scheme: "bearer" },
        basic: { type: "http", scheme: "basic" },
        certificate: { type: "mutualTLS" },
      },
    },
  };
}

function operationOf(route: Route): object {
  const problem = { $ref: "#/components/responses/Problem" };
  return {
    operationId: route.id,
    summary: route.summary,
    parameters: [
      ...[...route.path.matchAll(/\{(\w+)/g)].map(([, name]) => ({
        name,
        in: "path",
        required: true,
        schema: { type: "string", minLength: 1 },
      })),
      ...Object.entries(route.query).map(([name, { description, schema: type }]) => ({
        name,
        in: "query",
        description,
        required: description.endsWith("Required."),
        schema: type,
      })),
      ...Object.entries(route.headers ?? {}).map(([name, description]) => ({
        name,
        in: "header",
        description,
        schema: schema.string,
      })),
    ],
    ...(route.body === undefined
      ? {}
      : {
          requestBody: contentOf({
            content:
              route.body === "raw"
                ? { "application/octet-stream": {} }
                : { "application/json": route.body },
          }),
        }),
    responses: {
      ...Object.fromEntries(
        Object.entries(route.responses).map(([status, response]) => [status, contentOf(response)]),
      ),
      "4XX": problem,
      "5XX": problem,
    },
  };
}

function contentOf({ content, ...rest }: Partial<Route["responses"][number]>): object {
  if (content === undefined) return rest;
  return {
    ...rest,
    content: Object.fromEntries(
      Object.entries(content).map(([type, body]) => [type, { schema: body }]),
    ),
  };
}
