"""Sends one burst with grpcio.

The arguments and the steps are described in packages/testing/end-to-end/src/bursts/burst.ts.
The few messages are encoded by hand, so that no generated code is needed.
"""

import sys
import threading

import grpc

WATCHED_PUTS = 20
SMALL_PUTS = 10
WATCHED_VALUE = b"x" * 100_000


def field(number, data):
    length, prefix = len(data), bytes([number << 3 | 2])
    while length > 127:
        prefix += bytes([length & 127 | 128])
        length >>= 7
    return prefix + bytes([length]) + data


def report(call):
    if not call.cancelled() and call.exception() is not None:
        print(call.code(), call.details())


def watch_requests():
    yield field(1, field(1, b"watched"))
    closing.wait()


url, ca_file, operation = sys.argv[1:4]
count, value_bytes, cancel_every, watches_count = map(int, sys.argv[4:])
scheme, address = url.split("://")
options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
if scheme == "https":
    with open(ca_file, "rb") as ca:
        channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(ca.read()), options)
else:
    channel = grpc.insecure_channel(address, options)
put = channel.unary_unary("/etcdserverpb.KV/Put")
get = channel.unary_unary("/etcdserverpb.KV/Range")
watch = channel.stream_stream("/etcdserverpb.Watch/Watch")
closing = threading.Event()

value = field(2, b"x" * value_bytes)
put(field(1, b"value") + value)
watches = [watch(watch_requests()) for _ in range(watches_count)]
for stream in watches:
    next(stream)
for _ in range(WATCHED_PUTS):
    put(field(1, b"watched") + field(2, WATCHED_VALUE))
print("ready", flush=True)
input()

if operation == "put":
    calls = [put.future(field(1, b"burst/%d" % i) + value) for i in range(count)]
else:
    calls = [get.future(field(1, b"value")) for _ in range(count)]
if cancel_every > 0:
    for call in calls[::cancel_every]:
        call.cancel()
for _ in range(SMALL_PUTS):
    report(put.future(field(1, b"small") + field(2, b"x")))
for call in calls:
    report(call)

for stream in watches:
    events = 0
    while events < WATCHED_PUTS:
        events += len(next(stream)) // len(WATCHED_VALUE)
closing.set()
channel.close()
