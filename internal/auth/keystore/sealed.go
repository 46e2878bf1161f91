package keystore

import "golang.org/x/crypto/cryptobyte"

// The type codes of Java object serialization that occur in a sealed JCEKS key.
const (
	serialMagic     = 0xaced0005
	serialNull      = 0x70
	serialReference = 0x71
	serialClass     = 0x72
	serialObject    = 0x73
	serialString    = 0x74
	serialArray     = 0x75
	serialEnd       = 0x78
)

// skipSealedObject skips a secret key in a JCEKS store. The entry has no length prefix, so it must
// be parsed: it is a serialized Java object whose fields are strings and byte arrays.
func skipSealedObject(in *cryptobyte.String) bool {
	var (
		magic uint32
		mark  uint8
	)
	if !in.ReadUint32(&magic) || magic != serialMagic || !in.ReadUint8(&mark) || mark != serialObject {
		return false
	}
	fields, ok := skipClasses(in)
	for ; ok && fields > 0; fields-- {
		ok = skipValue(in)
	}
	return ok
}

// skipClasses skips the descriptions of a class and its superclasses, and returns the number of
// their fields.
func skipClasses(in *cryptobyte.String) (fields int, ok bool) {
	for {
		var (
			mark  uint8
			name  cryptobyte.String
			count uint16
		)
		switch {
		case !in.ReadUint8(&mark):
			return 0, false
		case mark == serialNull:
			return fields, true
		case mark == serialReference:
			return fields, in.Skip(4)
		// The 8+1 skipped bytes are the serialVersionUID and the flags.
		case mark != serialClass || !in.ReadUint16LengthPrefixed(&name) || !in.Skip(8+1) || !in.ReadUint16(&count):
			return 0, false
		}
		// Each field consists of a type code, a field name and a class name.
		for range count {
			if !in.Skip(1) || !in.ReadUint16LengthPrefixed(&name) || !skipString(in) {
				return 0, false
			}
		}
		if !in.ReadUint8(&mark) || mark != serialEnd {
			return 0, false
		}
		fields += int(count)
	}
}

func skipValue(in *cryptobyte.String) bool {
	if in.Empty() || (*in)[0] != serialArray {
		return skipString(in)
	}
	in.Skip(1)
	var content []byte
	_, ok := skipClasses(in)
	return ok && readJKSBytes(in, &content)
}

func skipString(in *cryptobyte.String) bool {
	var (
		mark uint8
		text cryptobyte.String
	)
	if !in.ReadUint8(&mark) {
		return false
	}
	switch mark {
	case serialReference:
		return in.Skip(4)
	case serialString:
		return in.ReadUint16LengthPrefixed(&text)
	}
	return mark == serialNull
}
