// Package rejection builds the response that refuses any of Kafka's requests as a whole.
//
// Many responses have error codes only for their topics, partitions or groups, and clients take an empty list for success.
// So the response repeats what the request names, with the error at each level. Package kmsg gives such fields the same
// names in both, with the few exceptions in this file.
package rejection

import (
	"bytes"
	"cmp"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	codeField    = "ErrorCode"
	messageField = "ErrorMessage"
	// mostMessages keeps a small request from getting a huge response. Further elements have only the code.
	mostMessages = 1000
)

// otherLists has, for a list of a response, the lists of requests that it answers although they have other names.
var otherLists = map[string][]string{
	"Groups":  {"GroupIDs"},
	"Results": {"FeatureUpdates", "Deletions", "Upsertions"},
}

// otherNames is like otherLists, for a field that names an element.
var otherNames = map[string]string{"User": "Name", "TopidID": "TopicID"}

// nameFields has the fields that name an element. Those with other values, such as offsets, keep their defaults.
var nameFields = []string{"Topic", "TopicID", "TopidID", "Partition", "Group", "GroupID", "ProducerID", "Feature", "User", "ID"}

// Of returns the response to a request, with an error wherever a client may look for one.
func Of(req kmsg.Request, code int16, message string) kmsg.Response {
	r := rejection{code: code, message: &message}
	resp := req.ResponseKind()
	root := reflect.ValueOf(resp).Elem()
	r.fill(root, reflect.ValueOf(asked(req)).Elem(), hasOwnCode(req))
	resp.SetVersion(req.GetVersion())
	return resp
}

// asked returns a struct with the lists of a request, where the response has them.
func asked(req kmsg.Request) any {
	moves, ok := req.(*kmsg.AlterReplicaLogDirsRequest)
	if !ok {
		return req
	}
	var all kmsg.AlterReplicaLogDirsRequestDir
	for _, dir := range moves.Dirs {
		all.Topics = append(all.Topics, dir.Topics...)
	}
	return &all
}

// hasOwnCode reports whether the response to a request has a code at its top level, in that version.
func hasOwnCode(req kmsg.Request) bool {
	resp := req.ResponseKind()
	without := resp.AppendTo(nil)
	if code := reflect.ValueOf(resp).Elem().FieldByName(codeField); code.IsValid() {
		code.SetInt(1)
	}
	return !bytes.Equal(without, resp.AppendTo(nil))
}

type rejection struct {
	code     int16
	message  *string
	messages int
}

// fill fills in a struct of the response, for a part of the request. If neither this level nor one above has an error
// code, an empty list gets an element to carry the code.
func (r *rejection) fill(answer, want reflect.Value, told bool) {
	answer.Addr().Interface().(interface{ Default() }).Default()
	for field, value := range answer.Fields() {
		switch {
		case field.Name == codeField:
			value.SetInt(int64(r.code))
		case field.Name == messageField && r.messages < mostMessages:
			r.messages++
			value.Set(reflect.ValueOf(r.message))
		case field.Type.Kind() == reflect.Slice && hasCode(field.Type.Elem()):
			r.fillList(value, listsFor(want, field.Name), told)
		}
	}
}

// fillList gives a list of the response an element for each one in some lists of the request.
func (r *rejection) fillList(answers reflect.Value, lists []reflect.Value, told bool) {
	count := 0
	for _, list := range lists {
		count += list.Len()
	}
	if count == 0 && !told {
		lists = []reflect.Value{reflect.ValueOf([]struct{}{{}})}
		count = 1
	}
	answers.Set(reflect.MakeSlice(answers.Type(), count, count))
	_, ownCode := answers.Type().Elem().FieldByName(codeField)
	next := 0
	for _, list := range lists {
		for i := range list.Len() {
			r.fill(answers.Index(next), list.Index(i), told || ownCode)
			copyNames(answers.Index(next), list.Index(i))
			next++
		}
	}
}

// hasCode reports whether a type is a struct with an error code, at any depth.
func hasCode(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		if field.Name == codeField || field.Type.Kind() == reflect.Slice && hasCode(field.Type.Elem()) {
			return true
		}
	}
	return false
}

// listsFor returns the lists in a part of the request that a list of the response answers.
func listsFor(want reflect.Value, name string) (lists []reflect.Value) {
	if want.Kind() != reflect.Struct {
		return nil
	}
	for _, name := range append([]string{name}, otherLists[name]...) {
		if list := want.FieldByName(name); list.Kind() == reflect.Slice {
			lists = append(lists, list)
		}
	}
	return lists
}

// copyNames names an element of the response like that of the request, which may be a plain name or number.
func copyNames(answer, want reflect.Value) {
	for _, name := range nameFields {
		to := answer.FieldByName(name)
		if !to.IsValid() {
			continue
		}
		from := want
		if want.Kind() == reflect.Struct {
			from = want.FieldByName(cmp.Or(otherNames[name], name))
		}
		assign(to, from)
	}
	if entry, ok := reflect.TypeAssert[*kmsg.AlterClientQuotasResponseEntry](answer.Addr()); ok {
		asked, _ := reflect.TypeAssert[kmsg.AlterClientQuotasRequestEntry](want) // an element that only carries the error has no name
		for _, part := range asked.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
	}
}

// assign copies a value if it fits. Some responses have a name that may be null.
func assign(to, from reflect.Value) {
	switch {
	case !from.IsValid():
	case from.Type() == to.Type():
		to.Set(from)
	case reflect.PointerTo(from.Type()) == to.Type():
		to.Set(from.Addr())
	}
}
