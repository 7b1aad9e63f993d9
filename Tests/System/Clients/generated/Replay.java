// Makes the calls in a file with the generated client. See `call_for` in replaying.py.

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.URI;
import java.nio.file.Files;
import java.util.*;
import java.util.regex.Pattern;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;

public class Replay {
    static final String PACKAGE = "org.openapitools.client.";
    static final ApiClient client = new ApiClient();
    static final ObjectMapper mapper =
        client.getObjectMapper().setSerializationInclusion(JsonInclude.Include.ALWAYS);
    /** Each has an HTTP client of its own, which is slow to create. */
    static final Map<Class<?>, Object> apis = new HashMap<>();
    static String url;

    /** All parameters are positional. The server ignores them, so any value of their type works. */
    static Object argument(Class<?> type, JsonNode call) throws Exception {
        if (type.getSimpleName().equals(call.path("body_type").asText())) {
            return mapper.treeToValue(call.get("body"), type);
        }
        return Map.of(String.class, "abcd1234", Integer.class, 1, Long.class, 1L,
                      File.class, new File("ca.crt")).get(type);
    }

    static Object decoded(JsonNode call) throws Exception {
        String name = Pattern.compile("_(.)").matcher("_" + call.get("tag").asText() + "_api")
            .replaceAll(match -> match.group(1).toUpperCase());
        Class<?> type = Class.forName(PACKAGE + "api." + name);
        if (!apis.containsKey(type)) {
            apis.put(type, type.getConstructor(ApiClient.class).newInstance(client));
        }
        url = call.get("url").asText();
        Method method = Arrays.stream(type.getMethods())
            .filter(each -> each.getName().equals(call.get("operation").asText()))
            .min(Comparator.comparing(Method::getParameterCount)).orElseThrow();
        List<Object> arguments = new ArrayList<>();
        for (Class<?> parameter : method.getParameterTypes()) {
            arguments.add(argument(parameter, call));
        }
        try {
            Object value = method.invoke(apis.get(type), arguments.toArray());
            if (!(value instanceof File file)) return value;
            file.deleteOnExit();
            return HexFormat.of().formatHex(Files.readAllBytes(file.toPath()));
        } catch (InvocationTargetException failure) {
            if (failure.getCause() instanceof ApiException refusal && refusal.getCode() >= 400) {
                String model = PACKAGE + "model." + call.get("error_type").asText();
                return mapper.readValue(refusal.getResponseBody(), Class.forName(model));
            }
            throw (Exception) failure.getCause();
        }
    }

    public static void main(String[] arguments) throws Exception {
        client.setRequestInterceptor(request -> request.uri(URI.create(url)));
        List<Object> results = new ArrayList<>();
        for (JsonNode call : mapper.readTree(new File(arguments[0]))) {
            try {
                results.add(Map.of("value", decoded(call)));
            } catch (Exception failure) {
                results.add(Map.of("failure", failure.toString()));
            }
        }
        mapper.writeValue(System.out, results);
    }
}
