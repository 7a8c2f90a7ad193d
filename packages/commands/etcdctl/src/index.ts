/** Entry point for tools and tests that run etcdctl in-process. */

