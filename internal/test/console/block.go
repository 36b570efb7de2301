package console

import (
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"
)

// Block is a code block of a Markdown document.
type Block struct {
	// Language is empty for an indented block, and for a fence that names none.
	Language string
	// Heading is the last heading before the block, as it is written in the document.
	Heading string
	Text    string
}

// Blocks returns the code blocks of a Markdown document, including those in lists and quotes.
func Blocks(doc string) []Block {
	source := []byte(doc)
	var blocks []Block
	var heading string
	var visit func(ast.Node)
	visit = func(node ast.Node) {
		switch n := node.(type) {
		case *ast.Heading:
			heading = string(n.Lines().Value(source))
		case *ast.FencedCodeBlock:
			blocks = append(blocks, Block{string(n.Language(source)), heading, string(n.Lines().Value(source))})
		case *ast.CodeBlock:
			blocks = append(blocks, Block{"", heading, string(n.Lines().Value(source))})
		}
		for child := node.FirstChild(); child != nil; child = child.NextSibling() {
			visit(child)
		}
	}
	visit(goldmark.DefaultParser().Parse(text.NewReader(source)))
	return blocks
}

// examples returns the commands of a console block. It ignores text before the first command, which
// TestCodeBlocks in internal/test/docs reports.
func (b Block) examples() []Example {
	var examples []Example
	for line := range strings.Lines(b.Text) {
		line = strings.TrimSuffix(line, "\n")
		last := &Example{}
		if len(examples) > 0 {
			last = &examples[len(examples)-1]
		}
		switch command, isCommand := strings.CutPrefix(line, "$ "); {
		case isIncomplete(last.Command):
			last.Command += "\n" + line
		case isCommand:
			examples = append(examples, Example{Command: command, Heading: b.Heading})
		case line == "^C":
			last.Interrupt = true
		default:
			last.Want += line + "\n"
		}
	}
	return examples
}

// hereDocument matches the start of a here-document, and captures the word that ends it.
var hereDocument = regexp.MustCompile(`[^<]<< ?['"]?([A-Z]+)`)

// isIncomplete reports whether a command continues on the next line.
func isIncomplete(command string) bool {
	if match := hereDocument.FindStringSubmatch(command); match != nil {
		return !strings.HasSuffix(command, "\n"+match[1])
	}
	return strings.HasSuffix(command, `\`)
}
