// Package txn tracks idempotent producers and transactions: sequence numbers, open and aborted
// transactions, and the last stable offset.
//
// A log has one State, which says what became of its transactions. State.add is the only place
// where a batch changes it, and State.damaged the only place where damage does.
//
//   - Each append of an own log updates the State before it publishes the new end of the log. The
//     State is a part of Producers, which also has the sequence numbers. When the log is opened,
//     Producers comes from the newest snapshot and the batches after it.
//   - The State of a broker's log also starts at the newest snapshot. Transactions reads on in the
//     log when it is asked for the last stable offset.
//
// So a State has every open transaction, but it lacks those that ended before the snapshot. Only
// the cleaner, a check, and readers of committed records in a log with transactions need them. For
// these, Transactions reads the beginning of the log once, while appends go on, and adds what it
// found to the State.
package txn
