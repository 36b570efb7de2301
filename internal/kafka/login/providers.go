package login

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login/oauth"
)

// placeholder matches ${PROVIDER:KEY} and ${PROVIDER:PATH:KEY} (KIP-297).
var placeholder = lazy.Regexp(`\$\{([\w.-]+):(?:([^}]*?):)?([^}]*)\}`)

// usualProviders has the classes for names that config.providers lists without one.
var usualProviders = map[string]string{
	"file": "FileConfigProvider", "env": "EnvVarConfigProvider", "dir": "DirectoryConfigProvider", "directory": "DirectoryConfigProvider",
}

// An expansion fills in the placeholders of one value.
type expansion struct {
	file     *File
	settings Properties
	seen     *stamps
	// sources has the files that the value comes from.
	sources []text
}

// lists reports whether config.providers has a name. Otherwise, Kafka takes a placeholder with it for text.
func (p Properties) lists(provider string) bool {
	return slices.Contains(usertext.SplitList(p["config.providers"]), provider)
}

func (e *expansion) expand(value string) (_ string, err error) {
	return placeholder().ReplaceAllStringFunc(value, func(match string) string {
		m := placeholder().FindStringSubmatch(match)
		if !e.settings.lists(m[1]) {
			return match
		}
		found, failed := e.provide(m[1], m[2], m[3])
		if failed != nil {
			err = cmp.Or(err, fmt.Errorf("config.providers can't fill in %s: %w", usertext.Escape(usertext.Clip(match, 200)), usertext.HidePath(failed)))
		}
		return found
	}), err
}

func (e *expansion) provide(provider, path, key string) (string, error) {
	prefix := "config.providers." + provider + "."
	class, name := e.settings.class(prefix + "class")
	switch cmp.Or(class, usualProviders[provider]) {
	case "EnvVarConfigProvider":
		allowed, err := regexp.MatchString("^(?:"+cmp.Or(e.settings[prefix+"param.allowlist.pattern"], ".*")+")$", key)
		if value, isSet := os.LookupEnv(key); err != nil || !allowed {
			return "", fmt.Errorf("%sparam.allowlist.pattern doesn't allow it", prefix)
		} else if isSet {
			return value, nil
		}
		return "", errors.New("the environment has no such variable")
	case "FileConfigProvider":
		values, err := e.read(prefix, path, func(s string) (Properties, error) { return usertext.ParseLatin1Properties([]byte(s)) })
		if _, isSet := values[key]; err == nil && !isSet {
			err = errors.New("the file has no such key")
		}
		return values[key], err
	case "DirectoryConfigProvider":
		values, err := e.read(prefix, filepath.Join(path, filepath.Base(key)), func(s string) (Properties, error) { return Properties{key: s}, nil })
		return strings.TrimRight(values[key], "\n"), err
	case "":
		return "", fmt.Errorf("%sclass is not set", prefix)
	}
	return "", fmt.Errorf("klogfs can't run %s: use FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider", name)
}

// read reads a file for the provider whose keys have a prefix.
func (e *expansion) read(prefix, path string, parse func(string) (Properties, error)) (Properties, error) {
	path = absolute(e.file.dir, path)
	allowed := usertext.SplitList(e.settings[prefix+"param.allowed.paths"])
	if len(allowed) > 0 && !slices.ContainsFunc(allowed, func(dir string) bool {
		return strings.HasPrefix(filepath.Clean(path)+"/", strings.TrimSuffix(filepath.Clean(dir), "/")+"/")
	}) {
		return nil, fmt.Errorf("%sparam.allowed.paths doesn't allow it", prefix)
	}
	e.seen.add(path)
	t, err := readText(path, parse)
	e.sources = append(e.sources, t)
	return t.values, err
}

// checkPrivate returns an error if other users can change the value.
func (e *expansion) checkPrivate() (err error) {
	for _, t := range e.sources {
		err = cmp.Or(err, oauth.CheckPrivate(t.path, t.info))
	}
	return err
}
