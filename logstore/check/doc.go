// Package check verifies log directories, of klogfs and of brokers, without changing them. It needs no
// store: it opens the log of each partition itself.
//
// Each finding is damage or a note. A FIFO, a directory or a link in place of a file is always damage.
//
// For .log:
//   - Damage: a wrong checksum, length, offset, compression or record; bytes that are neither a batch nor zeros; missing offsets
//     between uncompacted segments.
//   - A note: an incomplete last batch above the recovery point after a crash; an unconfirmed gap before the last batch.
//
// For .index, .timeindex, .txnindex:
//   - Damage: a wrong or incomplete entry; a missing entry for an aborted transaction; no .log.
//   - A note: a missing index; a wrong entry that the next start rebuilds.
//
// For .snapshot:
//   - A note: any fault.
//
// For leader-epoch-checkpoint:
//   - Damage: an epoch that contradicts the batches, or begins beyond the log after a clean stop.
//   - A note: an epoch beyond the log after a crash; a missing or empty file.
//
// For offset checkpoints:
//   - Damage: an offset beyond the log: records were lost.
//   - A note: an entry without a partition.
//
// For a malformed checkpoint or partition.metadata:
//   - Damage: in a broker's directory; a store's log start offsets.
//   - A note: a store's other files.
//
// For klogfs.json, meta.properties, the metadata log:
//   - Damage: a malformed file.
//   - A note: a missing meta.properties or quorum-state.
//
// For a missing first segment:
//   - Damage: after a clean stop, if the checkpoint has no log start offset; in uncompacted set-aside logs.
//   - A note: otherwise, because retention or tiered storage may have removed it.
//
// For a missing partition:
//   - Damage: in a store.
//   - A note: in a broker's directory, because the topic may have been deleted.
//
// For .cleaned, .swap, .deleted, unknown files:
//   - A note: always.
package check
