// Package view presents the records of a log as text, with one line for each record.
//
// A View is the text of all records of a log, or of a Selection of them, in one format. It
// grows with the log. The text is not stored: a Reader decodes the record batches at the
// position that it reads.
//
// A view consists of pieces, one for each segment of the log. To find a position, each segment
// has a text index, which maps positions in its text to record batches. It grows while somebody
// reads or measures the text, and is built only as far as that is needed.
//
// Positions in a view don't change while a Reader is open. If records are deleted, their text
// leaves a gap, and the text after it stays where it is. Readers skip gaps. When the last Reader
// has been closed, the gaps are removed. Views returns a new View after each such change, so
// only the readers that were open before it see gaps.
package view
