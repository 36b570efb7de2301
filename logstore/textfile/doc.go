// Package textfile lets programs read the text of a log as a file, without measuring it first.
//
// A program needs the size of a file before it reads from the end. For a long text the size is estimated,
// and nearly always more than twice the length of the text. So each position has one meaning:
//
//   - In the lower half, positions count from the start of the text. Reads end where the text ends.
//   - In the upper half, positions count from the end of the text, which is at the announced size.
//
// A program that reads on across the middle, in either direction, keeps counting as before. This suits tail and
// less. For other programs, SetUpperHalf turns it off.
//
// The size of an open file grows exactly as its text does. Each program that opens the file gets its own
// size, so that sizes can become exact between two programs, but not while one has the file open.
package textfile
