import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.msk.auth.iam.internals.AWS4SignedPayloadGenerator;
import software.amazon.msk.auth.iam.internals.AuthenticationRequestParams;

/** Prints the message with which AWS's library logs in: SignIAM HOST KEY_ID SECRET_KEY SESSION_TOKEN. */
public class SignIAM {
    public static void main(String[] args) throws Exception {
        var credentials = AwsSessionCredentials.create(args[1], args[2], args[3]);
        System.out.write(new AWS4SignedPayloadGenerator().signedPayload(AuthenticationRequestParams.create(args[0], credentials, "test")));
        System.out.flush();
    }
}
