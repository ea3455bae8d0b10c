# Writes the values and the descriptor set with encoders that share no code with galgo's decoders.
# In this directory: pip install fastavro grpcio-tools && python generate.py
import datetime as dt, decimal, json, subprocess, sys, tempfile
import fastavro

at = dt.datetime(2026, 1, 31, 12, 0, 0, 250000, dt.timezone.utc)
with open("order.avro.bin", "wb") as out:
    fastavro.schemaless_writer(out, json.load(open("order.avsc")), {
        "id": 7, "trace": 2**53 + 1, "customer": {"name": "Zoë"}, "payer": {"name": "Ada"}, "note": None,
        "total": decimal.Decimal("-12.50"), "at": at, "day": at.date(), "opens": dt.time(9, 30), "local": 1769860800000001,
        "state": "PAID", "weights": [0.1, float("nan")], "tags": {"b": True, "a": 1.5}, "hash": b"\x00\xff"})

with tempfile.TemporaryDirectory() as code:
    subprocess.check_call([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--python_out=" + code, "--include_imports",
                           "--descriptor_set_out=order.binpb", "shop/order.proto", "shop/customer.proto"])
    sys.path.insert(0, code)
    from shop import order_pb2
order = order_pb2.Order(id=7, trace=2**64 - 1, customer={"name": "Zoë"}, at=at, state="PAID", counts=[-1, 2],
                        prices={"tea": 2.5}, coupon={"value": "x"})
order.extras.add().Pack(order_pb2.Refund(order_id=6))
order.extras.add(type_url="x/other.Type", value=b"\xff")
open("order.proto.bin", "wb").write(order.SerializeToString())
