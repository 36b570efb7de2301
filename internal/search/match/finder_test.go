package match

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// guardedPage returns a page of memory between two pages that can't be read.
func guardedPage(t *testing.T) []byte {
	t.Helper()
	size := os.Getpagesize()
	pages, err := unix.Mmap(-1, 0, 3*size, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Munmap(pages) })
	page := pages[size : 2*size : 2*size]
	if err := unix.Mprotect(page, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	return page
}

// TestEveryPosition puts a literal, or the part of it that fits, at each position of texts of each length. A read
// outside the text crashes the test.
func TestEveryPosition(t *testing.T) {
	page := guardedPage(t)
	forEachScan(t, func(t *testing.T) {
		for _, s := range list("x", "xy", "1yz", "c04242", "\xff\x80z\x00", `"customer":"c04242","sku":"SKU-0042","qty":`) {
			for _, p := range []*Pattern{mustCompile(t, fixed, s), mustCompile(t, fixed, s, "###")} {
				for n := range 150 {
					for _, b := range [][]byte{page[:n], page[len(page)-n:]} {
						for at := -len(s); at <= n; at++ {
							clear(b)
							copy(b[max(at, 0):], s[max(-at, 0):])
							if got, want := index(p, b), bytes.Index(b, []byte(s)); got != want {
								t.Fatalf("%q: Index(%q) = %d, want %d", s, b, got, want)
							}
						}
					}
				}
			}
		}
	})
}

// TestManyStrings has more literals than buckets, and many windows that pass the probes but don't match.
func TestManyStrings(t *testing.T) {
	text, ids := orders(1<<19), customers(200)
	p := mustCompile(t, Options{}, strings.Join(ids, "|"))
	forEachScan(t, func(t *testing.T) {
		got, want := 0, 0
		for b := text; index(p, b) >= 0; b = b[index(p, b)+1:] {
			got++
		}
		for _, id := range ids {
			want += bytes.Count(text, []byte(id))
		}
		if got != want || want == 0 {
			t.Errorf("found %d IDs, want %d", got, want)
		}
	})
}

// orders returns at least size bytes of JSON lines.
func orders(size int) (b []byte) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := 1_200_000; len(b) < size; i++ {
		b = fmt.Appendf(b, `{"order_id":%d,"customer":"c%05d","sku":"SKU-%04d","qty":%d,"price":%.2f,"ts":%d}`+"\n",
			i, r.IntN(100_000), r.IntN(10_000), 1+r.IntN(9), 500*r.Float64(), 1_750_000_000_000+37*int64(i))
	}
	return b
}

// customers returns n different IDs.
func customers(n int) (ids []string) {
	for _, id := range rand.New(rand.NewPCG(3, 4)).Perm(100_000)[:n] {
		ids = append(ids, fmt.Sprintf("c%05d", id))
	}
	return ids
}

func benchmarkPatterns(b *testing.B, run func(b *testing.B, p *Pattern, text []byte)) {
	text := orders(1 << 20)
	for _, expression := range list(
		`c04242`, `"customer":"c04242"`, `SKU-0042`, `(?i)sku-0042`, `c04242|c04243`, `c04242|SKU-0042|nothing`,
		`"price":49[0-9]\.9`, `c0424[0-9].*"qty":8`, `"order_id":1234567,`, `ERROR`,
		`[0-9]{7},.{10}:.[a-z]0{3}`, `\b\w+\W+\w\b.\B\pL`,
	) {
		b.Run(expression, func(b *testing.B) { run(b, mustCompile(b, Options{}, expression), text) })
	}
	for _, n := range []int{12, leastWords - 1, leastWords, 500, 20_000} {
		b.Run(fmt.Sprint(n, " strings"), func(b *testing.B) { run(b, mustCompile(b, fixed, customers(n)...), text) })
	}
}

func BenchmarkIndex(b *testing.B) {
	benchmarkPatterns(b, func(b *testing.B, p *Pattern, text []byte) {
		b.SetBytes(int64(len(text)))
		for b.Loop() {
			for rest, i := text, 0; i >= 0; rest = rest[i+1:] {
				i = index(p, rest)
			}
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	benchmarkPatterns(b, func(b *testing.B, p *Pattern, text []byte) {
		lines := bytes.Split(text, []byte("\n"))
		for i := 0; b.Loop(); i++ {
			p.Match(lines[i%len(lines)])
		}
	})
}
