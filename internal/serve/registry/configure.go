package registry

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
)

const levelField = "compatibilityLevel"

// configFields are those of a stored configuration that klogfs follows. It compares schemas as if normalize were always set.
var configFields = []string{levelField, "normalize", "alias"}

const (
	modeReadWrite = "READWRITE"
	modeImport    = "IMPORT"
	// modeOverride is like READONLY. For the whole registry, it also applies to subjects with a mode of their own.
	modeOverride = "READONLY_OVERRIDE"
)

var modes = []string{modeReadWrite, modeImport, "READONLY", modeOverride}

// setConfig changes the fields that the request has, and keeps the others.
func (r *request) setConfig() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	wanted, err := r.parseConfig(subject)
	if err != nil {
		return nil, err
	}
	if err := r.checkChangeable(subject); err != nil {
		return nil, err
	}
	config, err := r.setting(catalog.Config, subject)
	if err != nil {
		return nil, err
	}
	maps.Copy(config, wanted)
	if level, ok := wanted[levelField]; ok { // the answer has the name of the request
		wanted["compatibility"] = level
		delete(wanted, levelField)
	}
	return wanted, r.store(subject, catalog.Set(catalog.Config, subject, config))
}

// parseConfig returns the configuration in the body, with the fields of a record.
func (r *request) parseConfig(subject schema.Version) (fields, error) {
	all, err := r.parseFields(codeInvalidLevel, append([]string{"compatibility"}, configFields...)...)
	if err != nil {
		return nil, err
	}
	var typed struct {
		Compatibility, CompatibilityLevel *string
		Normalize                         bool
		Alias                             string
	}
	if err := json.Unmarshal(r.body, &typed); err != nil {
		return nil, refuse(codeInvalidLevel, `"compatibility" and "alias" must be strings, and "normalize" true or false`)
	}
	if typed.Alias != "" && subject.Subject == "" {
		return nil, refuse(codeNotPermitted, "only a subject can be an alias")
	}
	maps.DeleteFunc(all, func(name string, _ json.RawMessage) bool { return !slices.Contains(configFields, name) })
	if given := cmp.Or(typed.Compatibility, typed.CompatibilityLevel); given != nil || len(all) == 0 {
		name := strings.ToUpper(*cmp.Or(given, new("")))
		if _, ok := levels[name]; !ok {
			names := strings.Join(slices.Sorted(maps.Keys(levels)), ", ")
			return nil, refuse(codeInvalidLevel, `Invalid compatibility level %.40q: "compatibility" must be one of %s`, name, names)
		}
		all[levelField] = json.RawMessage(strconv.Quote(name))
	}
	return all, nil
}

// deleteConfig returns the configuration that it has deleted.
func (r *request) deleteConfig() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	old, err := r.config()
	if err != nil && asRefusal(err).Code == codeNoConfig {
		return nil, errNoSubject(subject)
	}
	if err := cmp.Or(err, r.checkChangeable(subject)); err != nil {
		return nil, err
	}
	return old, r.store(subject, catalog.Set(catalog.Config, subject, nil))
}

// modeFor returns the mode that applies to a subject.
func (r *request) modeFor(subject schema.Version) (string, error) {
	global, err := r.setting(catalog.Mode, schema.Version{})
	if err != nil || global.text("mode") == modeOverride {
		return modeOverride, err
	}
	own, err := r.setting(catalog.Mode, subject, schema.Version{Context: subject.Context})
	return cmp.Or(own.text("mode"), global.text("mode"), modeReadWrite), err
}

// checkChangeable returns an error if the mode of a subject forbids changes.
func (r *request) checkChangeable(subject schema.Version) error {
	mode, err := r.modeFor(subject)
	if err != nil || mode == modeReadWrite || mode == modeImport {
		return err
	}
	return refuse(codeNotPermitted, "the mode is %.40s: set the mode READWRITE first", mode)
}

func (r *request) storedMode() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	if subject.Subject != "" && !r.flag("defaultToGlobal") && r.Setting(catalog.Mode, subject) == nil {
		return nil, refuse(codeNoMode, "Subject '%.200s' does not have subject-level mode configured", subject.QualifiedSubject())
	}
	mode, err := r.modeFor(subject)
	return map[string]string{"mode": mode}, err
}

func (r *request) setMode() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	all, err := r.parseFields(codeInvalidMode, "mode")
	if err != nil {
		return nil, err
	}
	mode := strings.ToUpper(all.text("mode"))
	if !slices.Contains(modes, mode) {
		return nil, refuse(codeInvalidMode, `Invalid mode %.40q: "mode" must be one of %s`, mode, strings.Join(modes, ", "))
	}
	old, err := r.modeFor(subject)
	if err != nil {
		return nil, err
	}
	hasVersions := len(r.liveVersions(subject)) > 0 || subject.Subject == "" && len(r.Subjects(false)) > 0
	if mode == modeImport && old != modeImport && hasVersions && !r.flag("force") {
		return nil, refuse(codeNotPermitted, "Cannot import since found existing subjects: add force=true")
	}
	setting := fields{"mode": json.RawMessage(strconv.Quote(mode))}
	return setting, r.store(subject, catalog.Set(catalog.Mode, subject, setting))
}

// deleteMode returns the mode that it has deleted.
func (r *request) deleteMode() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	old, err := r.storedMode()
	if err != nil && asRefusal(err).Code == codeNoMode {
		return nil, errNoSubject(subject)
	}
	if err != nil {
		return nil, err
	}
	return old, r.store(subject, catalog.Set(catalog.Mode, subject, nil))
}
