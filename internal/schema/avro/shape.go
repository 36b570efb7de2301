package avro

import "klogfs/internal/schema/value"

// A shape is a set of JSON's types.
type shape uint8

const (
	shapeNull   shape = 1 << value.Null
	shapeBool   shape = 1 << value.Bool
	shapeNumber shape = 1 << value.Number
	shapeString shape = 1 << value.String
	shapeArray  shape = 1 << value.Array
	shapeObject shape = 1 << value.Object
	// shapeBinary is {"base64":…}, which is an object or a string that isn't UTF-8.
	shapeBinary = shapeObject << 1
)

const binaryName = "base64"

func shapeOf(v *value.Value) shape {
	if v.Kind == value.Object && len(v.Children) == 1 && string(v.Children[0].Name) == binaryName {
		return shapeBinary
	}
	return 1 << v.Kind
}

// shape returns what the encoder may accept for a type that isn't a union. That includes all that the decoder prints.
func (n *node) shape() shape {
	switch form := n.meaning().form; {
	case n.kind == kindNull:
		return shapeNull
	case n.kind == kindBoolean:
		return shapeBool
	case n.kind == kindArray:
		return shapeArray
	case n.kind == kindString:
		return shapeString | shapeBinary
	case n.kind == kindRecord && form != formNone:
		return shapeObject | shapeNumber | shapeString
	case n.kind == kindMap, n.hasBinaryName:
		return shapeObject | shapeBinary
	case n.kind == kindRecord:
		return shapeObject
	case n.kind <= kindLong && form == formNone:
		return shapeNumber
	case n.kind <= kindDouble, form == formDecimal, form == formBigDecimal:
		return shapeNumber | shapeString
	}
	return shapeString
}
