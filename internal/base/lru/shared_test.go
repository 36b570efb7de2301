package lru

import "testing"

func TestShared(t *testing.T) {
	const size = 1000
	c := NewShared[string, int](3 * (size + overhead))
	for i, key := range []string{"a", "b", "c"} {
		c.Add(key, i, size)
	}
	check := func(step string, want map[string]int) {
		t.Helper()
		for _, key := range []string{"a", "b", "c", "d"} {
			value, ok := c.Get(key)
			if wanted, kept := want[key]; ok != kept || value != wanted {
				t.Errorf("%s: %s is %d, %t", step, key, value, ok)
			}
		}
		if len(c.Keys()) != len(want) || c.Size() != int64(len(want))*(size+overhead) {
			t.Errorf("%s: the keys %q with %d bytes, want %d keys", step, c.Keys(), c.Size(), len(want))
		}
	}
	check("three values", map[string]int{"a": 0, "b": 1, "c": 2})
	c.Add("d", 3, size)
	check("the least recently used one is evicted", map[string]int{"b": 1, "c": 2, "d": 3})
	c.Add("b", 4, size)
	check("a value is replaced", map[string]int{"b": 4, "c": 2, "d": 3})
	c.Remove("c")
	c.Remove("c")
	check("a value is removed", map[string]int{"b": 4, "d": 3})
	c.Add("d", 5, 3*size+2*overhead)
	if _, ok := c.Get("d"); !ok {
		t.Error("a value that just fits is not kept")
	}
	c.Add("d", 6, 4*size)
	check("a value over the limit replaces the old one, but is not kept", nil)
}
