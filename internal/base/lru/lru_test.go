package lru

import (
	"slices"
	"testing"
)

func TestCache(t *testing.T) {
	var dropped []string
	c := New(3, func(key string, _ int) { dropped = append(dropped, key) })
	c.Add("a", 1, 1)
	c.Add("b", 2, 1)
	c.Add("c", 3, 1)
	c.Add("c", 4, 1)
	c.Get("a")
	c.Add("d", 5, 1)
	if value, _ := c.Get("c"); value != 4 || !slices.Equal(dropped, []string{"b"}) {
		t.Errorf("c is %d, and %v were dropped", value, dropped)
	}
	c.Add("large", 6, 10)
	if _, found := c.Get("large"); !found || !slices.Equal(dropped, []string{"b", "a", "d", "c"}) {
		t.Errorf("found the large value: %t; %v were dropped", found, dropped)
	}
}
