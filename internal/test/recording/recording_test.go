package recording

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestText: the image is valid XML, and has each text at its column, whatever characters it contains.
func TestText(t *testing.T) {
	image, err := SVG([]Step{{Command: `echo "<ä&b>" 100%  # say it`, Output: "<ä&b>\n\n  100%\n"}})
	if err != nil {
		t.Fatal(err)
	}
	type text struct {
		X       int    `xml:"x,attr"`
		Length  int    `xml:"textLength,attr"`
		Content string `xml:",chardata"`
	}
	type row struct {
		Texts []text `xml:"text"`
	}
	var got struct {
		Rows []row `xml:"g"`
	}
	if err := xml.Unmarshal(image, &got); err != nil {
		t.Fatal(err)
	}
	at := func(column, length int, content string) text {
		return text{column * cellWidth, length * cellWidth, content}
	}
	want := []row{
		{[]text{at(0, 1, "$"), at(2, 17, `echo "<ä&b>" 100%`), at(21, 8, "# say it")}},
		{[]text{at(0, 5, "<ä&b>")}},
		{},
		{[]text{at(0, 6, "  100%")}},
	}
	if diff := cmp.Diff(want, got.Rows); diff != "" {
		t.Errorf("the rows must be (-) and are (+):\n%s", diff)
	}
}

func TestLongLines(t *testing.T) {
	for _, test := range []struct {
		step Step
		fits bool
	}{
		{Step{Command: strings.Repeat("ä", 78), Output: strings.Repeat("ä", 80) + "\n"}, true},
		{Step{Command: strings.Repeat("a", 79)}, false},
		{Step{Command: "a  # " + strings.Repeat("a", 74)}, false},
		{Step{Command: "a", Output: strings.Repeat("a", 81) + "\n"}, false},
	} {
		if _, err := SVG([]Step{test.step}); (err == nil) != test.fits {
			t.Errorf("SVG(%q) returns the error %v", test.step, err)
		}
	}
}
