package config

// Keys without effect, with the defaults of Apache Iggy's server. When galgo gets the part that a
// key belongs to, the row gets a field in Config, bounds and a help, and loses its class and part.

// Parts, as errors and tables name them.
const (
	partTelemetry  = "an export of telemetry that galgo does not use; OTEL_* variables switch traces on"
	partOwnLayout  = "a layout of the data directory that galgo does not use"
	partOwnMemory  = "a memory pool that galgo does not use; see system.memory_budget"
	partOwnShards  = "a scheduler that galgo does not use; see system.shards"
	partOwnBuffers = "buffers that galgo does not have: frames go through the connection's own"
	partOwnBus     = "a message bus that galgo does not use"
	partOwnRepair  = "repair and links between nodes, whose bounds galgo has fixed"
)

var inactiveKeys = []key{
	{name: "quic.send_window", def: "64 MiB", at: noSize, class: ignored, part: "a send buffer that galgo's QUIC does not have"},

	{name: "websocket.read_buffer_size", def: "128 KiB", at: noSize, class: ignored, part: partOwnBuffers},
	{name: "websocket.write_buffer_size", def: "128 KiB", at: noSize, class: ignored, part: partOwnBuffers},
	{name: "websocket.max_write_buffer_size", def: "unlimited", at: noSize, class: ignored, part: partOwnBuffers},
	{name: "websocket.max_frame_size", def: "16 MiB", at: noSize, class: ignored, part: "a reader of whole fragments; galgo reads them piece by piece, see websocket.max_message_size"},
	{name: "websocket.accept_unmasked_frames", def: "false", at: noBool, class: defaultOnly, part: "breaking the rules of WebSocket"},

	{name: "telemetry.enabled", def: "false", at: noBool, class: defaultOnly, part: partTelemetry},
	{name: "telemetry.service_name", def: "iggy", at: noString, class: ignored, part: partTelemetry},
	{name: "telemetry.logs.transport", def: "grpc", at: noString, class: ignored, part: partTelemetry},
	{name: "telemetry.logs.endpoint", def: "http://localhost:7281/v1/logs", at: noString, class: ignored, part: partTelemetry},
	{name: "telemetry.traces.transport", def: "grpc", at: noString, class: ignored, part: partTelemetry},
	{name: "telemetry.traces.endpoint", def: "http://localhost:7281/v1/traces", at: noString, class: ignored, part: partTelemetry},

	{name: "system.stream.path", def: "streams", at: noString, class: ignored, part: partOwnLayout},
	{name: "system.topic.path", def: "topics", at: noString, class: ignored, part: partOwnLayout},
	{name: "system.partition.path", def: "partitions", at: noString, class: ignored, part: partOwnLayout},
	{name: "system.partition.validate_checksum", def: "true", at: noBool, class: defaultOnly, part: "reading without checking checksums"},
	{name: "system.segment.archive_expired", def: "false", at: noBool, class: defaultOnly, part: "archiving of expired segments"},
	{name: "system.recovery.recreate_missing_state", def: "false", at: noBool, class: defaultOnly, part: "making up state that is missing"},
	{name: "system.memory_pool.enabled", def: "true", at: noBool, class: ignored, part: partOwnMemory},
	{name: "system.memory_pool.size", def: "4 GiB", at: noSize, class: ignored, part: partOwnMemory},
	{name: "system.memory_pool.bucket_capacity", def: "8192", at: noInt, class: ignored, part: partOwnMemory},
	{name: "system.sharding.cpu_allocation", def: "numa:auto", at: noString, class: ignored, part: partOwnShards},
	{name: "system.sharding.pin_cores", def: "true", at: noBool, class: ignored, part: partOwnShards},
	{name: "system.sharding.inbox_capacity", def: "1024", at: noInt, class: ignored, part: partOwnShards},
	{name: "system.sharding.reply_inbox_capacity", def: "1024", at: noInt, class: ignored, part: partOwnShards},
	{name: "system.sharding.shutdown_drain_timeout", def: "10s", at: noDuration, class: ignored, part: "a scheduler that galgo does not use; see shutdown_timeout"},
	{name: "system.sharding.shutdown_poll_interval", def: "50ms", at: noDuration, class: ignored, part: partOwnShards},
	{name: "system.sharding.shutdown_join_timeout", def: "30s", at: noDuration, class: ignored, part: "a scheduler that galgo does not use; see shutdown_timeout"},
	{name: "system.sharding.reconcile_periodic_interval", def: "1s", at: noDuration, class: ignored, part: partOwnShards},

	{name: "partition.evicted_ring_capacity", def: "4096", at: noInt, class: ignored, part: partOwnRepair},
	{name: "partition.evicted_ring_bytes_max", def: "16 MiB", at: noSize, class: ignored, part: partOwnRepair},
	{name: "partition.transfer_served_cache_bytes_max", def: "2176 MiB", at: noSize, class: ignored, part: partOwnRepair},
	{name: "partition.transfer_artifact_bytes_max", def: "1088 MiB", at: noSize, class: ignored, part: partOwnRepair},
	{name: "message_bus.max_batch", def: "256", at: noInt, class: ignored, part: partOwnBus},
	{name: "message_bus.peer_queue_capacity", def: "256", at: noInt, class: ignored, part: partOwnRepair},
	{name: "message_bus.reconnect_period", def: "5s", at: noDuration, class: ignored, part: partOwnRepair},
	{name: "message_bus.close_peer_timeout", def: "2s", at: noDuration, class: ignored, part: partOwnRepair},
	{name: "message_bus.close_grace", def: "2s", at: noDuration, class: ignored, part: partOwnRepair},
}
