// Makes the calls in a file with the generated client. See `call_for` in replaying.py.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"reflect"
	"strings"

	ember "ember"
)

type call struct {
	URL       string
	Tag       string
	Operation string
	Arguments map[string]json.RawMessage
	BodyType  string `json:"body_type"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func exported(name string) string {
	words := strings.Split(name, "_")
	for index, word := range words {
		words[index] = strings.ToUpper(word[:1]) + word[1:]
	}
	return strings.Join(words, "")
}

// invoke calls a method with the given arguments, and with one more that it decodes from JSON.
func invoke(method reflect.Value, last json.RawMessage, arguments ...reflect.Value) reflect.Value {
	if method.Type().NumIn() > len(arguments) {
		value := reflect.New(method.Type().In(len(arguments)))
		check(json.Unmarshal(last, value.Interface()))
		arguments = append(arguments, value.Elem())
	}
	return method.Call(arguments)[0]
}

// request builds the request. A parameter of the path is an argument, and all others have setters.
func (c call) request() reflect.Value {
	configuration := ember.NewConfiguration()
	configuration.Servers[0].URL = c.URL
	client := reflect.ValueOf(ember.NewAPIClient(configuration)).Elem()
	method := client.FieldByName(exported(c.Tag) + "API").MethodByName(exported(c.Operation))
	var inPath json.RawMessage
	setters := map[string]json.RawMessage{}
	for name, value := range c.Arguments {
		if _, hasSetter := method.Type().Out(0).MethodByName(exported(name)); hasSetter {
			setters[exported(name)] = value
		} else {
			inPath = value
		}
	}
	request := invoke(method, inPath, reflect.ValueOf(context.Background()))
	if setter := request.MethodByName(c.BodyType); setter.IsValid() {
		// The server ignores the body, so an empty one is enough.
		request = invoke(setter, nil, reflect.Zero(setter.Type().In(0)))
	} else if setter := request.MethodByName("Body"); setter.IsValid() {
		file, err := os.Open("ca.crt")
		check(err)
		request = invoke(setter, nil, reflect.ValueOf(file))
	}
	for name, value := range setters {
		request = invoke(request.MethodByName(name), value)
	}
	return request
}

func (c call) decoded() (any, error) {
	results := c.request().MethodByName("Execute").Call(nil)
	if err, hasFailed := results[len(results)-1].Interface().(error); hasFailed {
		var refusal *ember.GenericOpenAPIError
		if errors.As(err, &refusal) && refusal.Model() != nil {
			return refusal.Model(), nil
		}
		return nil, err
	}
	if file, isFile := results[0].Interface().(*os.File); isFile {
		defer os.Remove(file.Name())
		content, err := io.ReadAll(file)
		return hex.EncodeToString(content), err
	}
	return results[0].Interface(), nil
}

func main() {
	text, err := os.ReadFile(os.Args[1])
	check(err)
	var calls []call
	check(json.Unmarshal(text, &calls))
	var results []map[string]any
	for _, each := range calls {
		if value, err := each.decoded(); err != nil {
			results = append(results, map[string]any{"failure": err.Error()})
		} else {
			results = append(results, map[string]any{"value": value})
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}
