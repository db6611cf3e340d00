// Prints the public signatures of a module. Its argument is a file with the output of
// `go list -export -deps -f '{{.ImportPath}} {{.Export}}'`, and the packages follow.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"slices"
	"strings"
)

func main() {
	list, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	exports := map[string]string{}
	for _, line := range strings.Split(string(list), "\n") {
		path, file, _ := strings.Cut(line, " ")
		exports[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	packages := importer.ForCompiler(token.NewFileSet(), "gc", open)
	for _, path := range os.Args[2:] {
		pkg, err := packages.Import(path)
		if err != nil {
			log.Fatal(err)
		}
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				printObject(pkg.Name()+"."+name, object)
			}
		}
	}
}

func text(t types.Type) string {
	return types.TypeString(t, (*types.Package).Name)
}

// signature leaves out the parameters' names, on which no caller depends.
func signature(s *types.Signature) string {
	unnamed := func(tuple *types.Tuple) *types.Tuple {
		var variables []*types.Var
		for variable := range tuple.Variables() {
			variables = append(variables, types.NewParam(token.NoPos, nil, "", variable.Type()))
		}
		return types.NewTuple(variables...)
	}
	bare := types.NewSignatureType(nil, nil, nil, unnamed(s.Params()), unnamed(s.Results()),
		s.Variadic())
	return typeParameters(s.TypeParams()) + strings.TrimPrefix(text(bare), "func")
}

func typeParameters(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	var parts []string
	for parameter := range list.TypeParams() {
		parts = append(parts, text(parameter)+" "+text(parameter.Constraint()))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func printObject(name string, object types.Object) {
	switch object := object.(type) {
	case *types.Const:
		fmt.Println("const", name, text(object.Type()), "=", object.Val().ExactString())
	case *types.Var:
		fmt.Println("var", name, text(object.Type()))
	case *types.Func:
		fmt.Println("func", name+signature(object.Signature()))
	case *types.TypeName:
		if named, ok := object.Type().(*types.Named); ok {
			printType(name, named)
		} else {
			fmt.Println("type", name, "=", text(types.Unalias(object.Type())))
		}
	}
}

func printType(name string, named *types.Named) {
	head := "type " + name + typeParameters(named.TypeParams())
	if fields, ok := named.Underlying().(*types.Struct); ok {
		fmt.Println(head, "struct")
		// A struct with private fields is a handle, which programs compare by its address.
		private := func(field *types.Var) bool { return !field.Exported() }
		if types.Comparable(named) && !slices.ContainsFunc(slices.Collect(fields.Fields()), private) {
			fmt.Println("type", name, "is comparable")
		}
		printFields(name, fields)
	} else {
		// An interface is one line, because a further method breaks its implementations.
		fmt.Println(head, text(named.Underlying()))
	}
	values := types.NewMethodSet(named)
	for method := range types.NewMethodSet(types.NewPointer(named)).Methods() {
		function := method.Obj().(*types.Func)
		receiver := "(*" + name + ")"
		if values.Lookup(function.Pkg(), function.Name()) != nil {
			receiver = name
		}
		if function.Exported() {
			fmt.Println("func", receiver+"."+function.Name()+signature(function.Signature()))
		}
	}
}

func printFields(name string, fields *types.Struct) {
	for field := range fields.Fields() {
		if field.Exported() {
			fmt.Println("field", name+"."+field.Name(), text(field.Type()))
		} else if inner, ok := field.Type().Underlying().(*types.Struct); ok && field.Embedded() {
			printFields(name, inner)
		}
	}
}
