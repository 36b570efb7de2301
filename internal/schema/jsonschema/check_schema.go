package jsonschema

import (
	"errors"
	"regexp"
	"regexp/syntax"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
)

// CheckSchema returns an error if a schema is invalid. It only parses patterns: a short one can compile to megabytes.
func CheckSchema(s *schema.Schema) (err error) {
	defer recoverTo(&err)
	c := library.NewCompiler()
	c.DefaultDraft(library.Draft7)
	c.UseLoader(loader{s})
	c.UseRegexpEngine(func(source string) (library.Regexp, error) {
		_, err := syntax.Parse(translate(source, linear).text, syntax.Perl)
		if err != nil {
			_, err = compileBacktracking(source)
		}
		return regexp.MustCompile(""), err
	})
	if _, err := c.Compile(base); err != nil {
		return errors.New(oneLine(err.Error()))
	}
	return nil
}
