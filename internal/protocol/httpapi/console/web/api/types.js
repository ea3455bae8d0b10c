// @ts-check
// The objects of /v1 and of the console, for tsc. No page loads this file. /v1/openapi.json describes the members.

/** @typedef {{method?: string, path: (string | number)[], query?: object, body?: object, csv?: string, shownBody?: object, command?: string}} Action */
/**
 * @template T
 * @typedef {[title: unknown, cell: (row: T) => unknown, classes?: string]} Column
 */
/** @typedef {Record<'read_server' | 'manage_server' | 'read_users' | 'manage_users' | 'read_audit' | 'register_schema', boolean>} ServerRights */
/** @typedef {{can: ServerRights, me: {id: number, name: string}, path: string[], query: Record<string, string | undefined>}} PageProps */

/** @typedef {{stream: string, name: string, full_name: string}} TopicName */
/** @typedef {{message_expiry: string, max_topic_size: string, compaction: boolean, keeps_unread?: boolean}} Retention */
/** @typedef {{mirror?: string, protected?: boolean, restoring?: boolean, retention_paused?: boolean}} TopicState */
/** @typedef {TopicName & TopicState & {partition_count: number, retention: Retention, can: Record<string, boolean>}} TopicRow */
/** @typedef {{name: string, value: string, default: string, origin: string, has_effect: boolean, changeable: boolean, description?: string}} Setting */
/**
 * @typedef {{message_count: number, deleted_messages: number, compacted_messages: number, deleted_at_most: boolean,
 *   deleted_once_read: number, deleted_once_displaced: number, may_take_jobs: boolean}} ChangeEffect
 */
/** @typedef {TopicRow & {settings: Setting[], unused_settings?: Setting[]}} Topic */

/** @typedef {'messages_in' | 'messages_out' | 'bytes_in' | 'bytes_out'} Counter */
/**
 * @typedef {object} Load
 * @property {string} time
 * @property {string} started_at
 * @property {number} clients
 * @property {{free: number, total: number}} disk
 * @property {{process: number, available: number, total: number}} memory
 * @property {Record<Counter, string>} traffic
 */
/**
 * @typedef {object} Node
 * @property {string} name
 * @property {string} address
 * @property {number} tcp_port
 * @property {string} status
 * @property {boolean} answering
 * @property {boolean} leader
 * @property {boolean} [catching_up]
 * @property {number} partitions_led
 * @property {Load} [load]
 */
/** @typedef {{name: string, zone?: string, state: string, replicas: number, primaries: number, waits_for?: string}} ListedNode */
/**
 * @typedef {object} Move
 * @property {number} group
 * @property {string} [topic]
 * @property {number} partition
 * @property {string[]} from
 * @property {string[]} to
 * @property {string} state
 * @property {number} bytes_left
 * @property {boolean} stalled
 * @property {number} idle_seconds
 * @property {string} [cause]
 * @property {string} waits_for
 */
/** @typedef {{moves: Move[], total: number, paused: boolean, rate_limit: number, bytes_left: number, under_replicated_partitions: number}} Moves */
/** @typedef {{node?: string, topics?: TopicName[], partition?: number, group?: string}} Subject */
/** @typedef {Subject & {severity: string, code: string, reason: string, next: string}} Problem */
/** @typedef {{problems: Problem[], cluster: {nodes: Node[]}, totals: Record<string, number>, started_at: string, newest_backup_at?: string}} Overview */

/** @typedef {{stream?: string, topic?: string, stream_id?: number, topic_id?: number}} Target What a permission is granted on. */
/** @typedef {Target & {rights: string[], caller_lacks?: string[]}} Grant */
/** @typedef {{principal: string, operation: string, resource: string, name: string, prefixed?: boolean, deny?: boolean, host?: string, warning?: string}} ACL */
/** @typedef {{name: string, expires_at?: string, ends_with?: string, succeeds?: boolean}} Token */
/** @typedef {{name: string, description: string, takes_groups: boolean, takes_transactional_ids: boolean}} Role */
/** @typedef {{role: string, topics?: string[], groups?: string[], transactional_ids?: string[]}} RoleGrant */
/** @typedef {{changed: boolean, notes?: string[]}} RoleResult */
/**
 * @typedef {object} User
 * @property {number} id
 * @property {string} name
 * @property {string} created_at
 * @property {boolean} active
 * @property {boolean} [root]
 * @property {number} token_count
 * @property {Grant[]} grants
 * @property {RoleGrant[]} [roles]
 * @property {string[]} [acls]
 * @property {string[]} [other_acls]
 * @property {number} [producer_byte_rate]
 * @property {number} [consumer_byte_rate]
 * @property {{manage: boolean, reset_password: boolean, tokens: boolean, create_token: boolean}} can
 */

/** @typedef {{name: string, answered: boolean, disabled?: boolean}} ReportingNode */
/**
 * @typedef {object} Client
 * @property {string} node
 * @property {string} protocol
 * @property {string} transport
 * @property {string} [name]
 * @property {string} [user]
 * @property {number} [user_id]
 * @property {string} address
 * @property {string} connected_at
 * @property {string[]} groups
 */
/**
 * @typedef {object} AuditRecord
 * @property {string} time
 * @property {string} node
 * @property {string} action
 * @property {string} user
 * @property {string} address
 * @property {string} outcome
 * @property {string} [reason]
 * @property {Record<string, string>} details
 */
/**
 * @typedef {object} AuditCoverage
 * @property {string} complete_since
 * @property {{user: string, kind: string, before: string}[]} gaps
 * @property {ReportingNode[]} nodes
 */

export {};

/** @typedef {{id: string, number: number, time: string, bytes: number, uploaded: number, pinned: boolean, partial?: boolean}} Backup */
/**
 * @typedef {object} Backups
 * @property {string} store
 * @property {boolean} encrypted
 * @property {number} interval_seconds
 * @property {number} keep_last
 * @property {number} keep_daily
 * @property {string} [unavailable]
 * @property {boolean} requested
 * @property {{number: number, started_at: string, bytes_done: number, bytes_total: number}} [running]
 * @property {{number: number, time: string, reason: string}} [failure]
 * @property {Backup[]} backups
 * @property {{local_bytes: number, cold_bytes: number, backlog_bytes: number}} [tier]
 * @property {StoreRequests[]} [requests]
 */
/** @typedef {{node: string, answered: boolean, gets: number, puts: number, lists: number, deletes: number, failed: number}} StoreRequests */
/**
 * @typedef {object} Restore
 * @property {'creating' | 'importing' | 'done' | 'removing' | 'failed' | 'cancelled'} phase
 * @property {string} url
 * @property {string} backup
 * @property {string} time
 * @property {string} [stream]
 * @property {string} [topic]
 * @property {string} [as_stream]
 * @property {string} [as_topic]
 * @property {number} partitions
 * @property {number} partitions_done
 * @property {number} bytes_total
 * @property {number} bytes_done
 * @property {string} started_at
 * @property {string} [ended_at]
 * @property {string} [delay]
 * @property {string} [failure]
 */
/** @typedef {{restore?: Restore, retention_paused: number, retention_paused_topics: string[]}} Restores */

/** @typedef {{format: string, schema?: string, json?: string, truncated?: boolean}} Decoded */
/**
 * @typedef {object} Message
 * @property {string | null} [key]
 * @property {string} [key_base64]
 * @property {string} [base64]
 * @property {boolean} [truncated]
 * @property {Decoded} [decoded]
 * @property {Decoded} [decoded_key]
 * @property {{key: string, value?: string | null}[]} [headers]
 */
/** @typedef {{missing?: string[], found?: string[], undecided?: number, reason?: string}} SearchReport */
/** @typedef {{columns?: string, key_as?: string, value_as?: string}} Layout */

/** @typedef {{topic: string, name: string}} QueueName The topic has its full name. */
/** @typedef {'ready' | 'leased' | 'delayed' | 'dead' | 'accepted' | 'failed' | 'removed'} QueueCount */
/** @typedef {{counts?: Record<QueueCount, number> & {oldest_seconds: number, waiting?: number, moved?: number, removed_at?: string, full?: boolean}}} Counted */
/** @typedef {{lease_ms: number, attempts: number, backoff_ms: number[], leased_max: number, uncommitted: boolean, dead_letter_topic?: string} & QueueControls} QueueSettings */
/** @typedef {{ordered?: boolean, dead_letter_stops_key?: boolean, dead_letter_age_ms?: number, paused?: boolean}} QueueControls */
/** @typedef {Counted & {partition: number}} QueuePartition */
/** @typedef {QueueName & Counted & {share_group: boolean, settings: QueueSettings, partitions?: QueuePartition[], unavailable_partitions?: number[]}} Queue */
/** @typedef {Queue & {can: {read_jobs: boolean, change: boolean, delete: boolean}}} OpenedQueue */
/** @typedef {{partition: number, offset: number}} Place */
/** @typedef {Place & {attempts: number, until?: string, cause?: string, reason?: string, died_at?: string, exported?: boolean, unreadable?: string}} Job It is also a message. */

/**
 * @typedef {object} MirroredTopic
 * @property {string} name
 * @property {'following' | 'stopped' | 'promoting' | 'promoted'} state
 * @property {number} partitions
 * @property {number} measured
 * @property {number} copied
 * @property {number} lag
 * @property {number} lag_ms
 * @property {{partition: number, reason: string, text: string, accepted?: boolean}[]} [stops]
 * @property {number} [stray]
 * @property {boolean} [retention_paused]
 */
/**
 * @typedef {object} Mirror
 * @property {string} name
 * @property {{brokers: string[], rate?: number}} settings
 * @property {string} state
 * @property {string} [complete_at]
 * @property {MirroredTopic[]} topics
 * @property {number} bytes_per_second
 * @property {string[]} [delays]
 * @property {{kind: string, name: string, reason: string}[]} [omissions]
 */
